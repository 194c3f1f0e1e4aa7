from django.db import models


class Note(models.Model):
    title = models.TextField()
    file = models.FileField(upload_to="%Y/%m/%d", blank=True)
