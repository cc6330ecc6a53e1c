"""django_cache.py - django-redis, unmodified: Django's cache with its scripts
(incr, locks), patterns, sessions, and hashes by the plain connection."""
import os
import threading

import django
from django.conf import settings

settings.configure(
    SECRET_KEY="of a test",
    CACHES={"default": {"BACKEND": "django_redis.cache.RedisCache",
                        "LOCATION": os.environ["URL"]}})
django.setup()
from django.contrib.sessions.backends.cache import SessionStore  # noqa: E402
from django.core.cache import cache  # noqa: E402
from django_redis import get_redis_connection  # noqa: E402


def values():
    assert cache.add("a", {"x": 1}, 3000) and not cache.add("a", 2)
    assert cache.get("a") == {"x": 1} and 0 < cache.ttl("a") <= 3000
    assert cache.persist("a") and cache.ttl("a") is None
    cache.set_many({f"page:{i}": i for i in range(50)}, None)
    assert cache.get_many(["page:7", "none"]) == {"page:7": 7}
    assert len(cache.keys("page:*")) == 50
    assert cache.delete_pattern("page:1*") == 11
    assert len(set(cache.iter_keys("page:*"))) == 39


def counters():
    def count():
        for _ in range(10):
            cache.incr("atomic")
            with cache.lock("lock", timeout=3000, sleep=0.005):
                cache.set("guarded", cache.get("guarded") + 1, None)
    cache.set_many({"atomic": 0, "guarded": 0}, None)
    threads = [threading.Thread(target=count) for _ in range(3)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    assert cache.get("atomic") == cache.get("guarded") == 30


def sessions_and_hashes():
    session = SessionStore()
    session["user"] = "ann"
    session.save()
    assert SessionStore(session.session_key)["user"] == "ann"
    plain = get_redis_connection()
    assert plain.hset("cart", mapping={"coat": 1, "hat": 2}) == 2
    assert plain.hgetall("cart") == {b"coat": b"1", b"hat": b"2"}


values()
counters()
sessions_and_hashes()
cache.clear()
assert not cache.keys("*")
print("django-redis: ok")
