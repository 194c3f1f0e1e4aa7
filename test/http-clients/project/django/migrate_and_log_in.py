"""Runs Django's own migrations through the gateway and on a local file, compares them, and logs in."""

import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(__file__), "modules"))

import django
from django.conf import settings

GATEWAY, DATABASE, TOKEN = (os.environ[name] for name in ("GATEWAY", "DATABASE", "QUORUMLITE_TOKEN"))
settings.configure(
    SECRET_KEY="test",
    ALLOWED_HOSTS=["testserver"],
    ROOT_URLCONF=__name__,
    STATIC_URL="/static/",
    PASSWORD_HASHERS=["django.contrib.auth.hashers.MD5PasswordHasher"],
    DATABASES={
        "default": {"ENGINE": "django_libsql", "NAME": f"{GATEWAY}/d/{DATABASE}", "AUTH_TOKEN": TOKEN},
        "local": {"ENGINE": "django.db.backends.sqlite3", "NAME": ":memory:"},
    },
    INSTALLED_APPS=[f"django.contrib.{app}" for app in ("admin", "auth", "contenttypes", "sessions", "messages")],
    MIDDLEWARE=[
        "django.contrib.sessions.middleware.SessionMiddleware",
        "django.contrib.auth.middleware.AuthenticationMiddleware",
        "django.contrib.messages.middleware.MessageMiddleware",
    ],
    TEMPLATES=[
        {
            "BACKEND": "django.template.backends.django.DjangoTemplates",
            "APP_DIRS": True,
            "OPTIONS": {"context_processors": ["django.contrib.auth.context_processors.auth"]},
        }
    ],
)
django.setup()

from django.contrib import admin
from django.contrib.auth.models import User
from django.core.management import call_command
from django.db import connections
from django.test import Client
from django.urls import path

urlpatterns = [path("admin/", admin.site.urls)]


def rows(alias, sql):
    with connections[alias].cursor() as cursor:
        cursor.execute(sql)
        return [tuple(row) for row in cursor.fetchall()]


try:
    for alias in ("default", "local"):
        call_command("migrate", database=alias, verbosity=0)
    for sql in (
        "select type, name, sql from sqlite_schema order by name",
        "select app, name from django_migrations order by 1, 2",
        "select codename, model from auth_permission join django_content_type t on t.id = content_type_id order by 1",
    ):
        remote, local = rows("default", sql), rows("local", sql)
        assert remote == local, set(remote) ^ set(local)

    User.objects.create_superuser("ada", password="secret")
    browser = Client()
    assert browser.post("/admin/login/", {"username": "ada", "password": "wrong"}).status_code == 200
    assert browser.get("/admin/").status_code == 302
    assert browser.post("/admin/login/", {"username": "ada", "password": "secret"}).status_code == 302
    assert b"ada" in browser.get("/admin/auth/user/").content
    print(f"ok Django migrates and logs in through {GATEWAY}")
finally:
    connections.close_all()
