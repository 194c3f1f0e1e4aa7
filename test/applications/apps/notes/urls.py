from django.contrib.auth import authenticate, login
from django.contrib.auth.decorators import permission_required
from django.contrib.auth.models import User
from django.http import FileResponse, JsonResponse
from django.urls import path

from .models import Note


def set_up(request):
    User.objects.create_superuser(**request.POST.dict())
    return JsonResponse({})


def log_in(request):
    login(request, authenticate(request, **request.POST.dict()))
    return JsonResponse({})


@permission_required("notes.add_note", raise_exception=True)
def notes(request):
    if request.method == "POST":
        note = Note.objects.create(title=request.POST["title"], file=request.FILES.get("file"))
        return JsonResponse({"id": note.id})
    return JsonResponse({"notes": list(Note.objects.order_by("-id").values()[:20])})


@permission_required("notes.view_note", raise_exception=True)
def download(request, id):
    return FileResponse(Note.objects.get(id=id).file)


urlpatterns = [
    path("health", lambda request: JsonResponse({})),
    path("setup", set_up),
    path("login", log_in),
    path("notes", notes),
    path("notes/<int:id>", download),
]
