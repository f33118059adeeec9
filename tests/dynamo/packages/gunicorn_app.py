# SPDX-License-Identifier: MIT
"""A Django application for gunicorn.test.js. It uses its client while it is imported, which --preload does before the fork."""
import os

import django.conf
import django.core.wsgi
import django.db
import django.http
import django.urls

import perilune

db = perilune.Client(os.environ["SERVER"], key=("app", "secret-of-app"), ca=os.environ["CA"], timeout=120)
db.call("echo")


def serve(request, action, name):
    args = {"id": name}
    if action == "add":
        result = db.call("add", args)
    elif action == "wait":
        result = db.call("first", args, wait=120)
    else:
        with db.subscribe("count", args) as counts:
            result = counts.refresh()
    django.db.connection.cursor().execute("SELECT 1")  # Django refuses this on a thread with an event loop
    return django.http.JsonResponse(result, safe=False)


urlpatterns = [django.urls.path("<action>/<name>", serve)]
django.conf.settings.configure(ROOT_URLCONF=__name__, SECRET_KEY="test", ALLOWED_HOSTS=["*"], DEBUG_PROPAGATE_EXCEPTIONS=True,
                               DATABASES={"default": {"ENGINE": "django.db.backends.sqlite3", "NAME": ":memory:"}})
application = django.core.wsgi.get_wsgi_application()
