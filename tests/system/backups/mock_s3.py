"""mock_s3.py - a versioned bucket that records and refuses requests.

While it runs, rclone has the remotes of s3_server.py. File names stay plain."""
import base64
import contextlib
import hashlib
import http.server
import os
import re
import tempfile
import threading
import urllib.parse
from unittest import mock

import tools
from backups.s3_server import configure


class Bucket(http.server.ThreadingHTTPServer):
    """`refuse(verb, name)` may return an error as (status, code). The verb
    DESTROY deletes a version."""
    request_queue_size = 128

    def __init__(self):
        super().__init__(("127.0.0.1", 0), Request)
        self.objects, self.requests = {}, []
        self.keys, self.last_key = {"test"}, None
        self.refuse = lambda verb, name: None

    def count(self, verb):
        return self.requests.count(verb)


class Request(http.server.BaseHTTPRequestHandler):
    protocol_version, disable_nagle_algorithm = "HTTP/1.1", True

    def log_message(self, *_):
        pass

    def handle(self):
        with contextlib.suppress(ConnectionError):
            super().handle()

    def reply(self, status, body=b"", headers=()):
        self.send_response(status)
        for header in (*headers, ("Content-Length", len(body))):
            self.send_header(*header)
        self.end_headers()
        if self.command != "HEAD":
            self.wfile.write(body)

    def fail(self, status, code):
        self.reply(status, f"<Error><Code>{code}</Code></Error>".encode())

    def list(self, query):
        prefix, rows = query.get("prefix", ""), set()
        tag = "Version" if "versions" in query else "Contents"
        for name, data in self.server.objects.copy().items():
            folder = name[:name.find("/", len(prefix)) + 1]
            if not name.startswith(prefix):
                continue
            if folder and query.get("delimiter"):
                rows.add(f"<CommonPrefixes><Prefix>{folder}</Prefix>"
                         "</CommonPrefixes>")
            else:
                rows.add(f"<{tag}><Key>{name}</Key><Size>{len(data)}</Size>"
                         "<VersionId>1</VersionId><IsLatest>true</IsLatest>"
                         "<LastModified>2020-01-01T00:00:00Z</LastModified>"
                         f"</{tag}>")
        self.reply(200, f"<Result>{''.join(sorted(rows))}</Result>".encode())

    def put(self, name, data):
        """Requires the checksum, which is optional in S3."""
        md5 = hashlib.md5(data)
        if base64.b64decode(self.headers["Content-MD5"] or "") != md5.digest():
            return self.fail(400, "BadDigest")
        self.server.objects[name] = data
        return self.reply(200, headers=[("ETag", f'"{md5.hexdigest()}"')])

    def get(self, data):
        headers = [("Last-Modified", "Wed, 01 Jan 2020 00:00:00 GMT")]
        part = re.match(r"bytes=(\d+)-(\d*)", self.headers["Range"] or "")
        if part:
            first = int(part[1])
            last = min(int(part[2] or len(data)), len(data) - 1)
            headers += [("Content-Range", f"bytes {first}-{last}/{len(data)}")]
            data = data[first:last + 1]
        self.reply(206 if part else 200, data, headers)

    def serve(self):
        bucket, url = self.server, urllib.parse.urlsplit(self.path)
        name = urllib.parse.unquote(url.path)[len("/bucket/"):]
        query = dict(urllib.parse.parse_qsl(url.query, True))
        body = self.rfile.read(int(self.headers["Content-Length"] or 0))
        verb = self.command if name else "LIST"
        key = re.search(r"Credential=(\w+)", self.headers["Authorization"])[1]
        bucket.requests.append("DESTROY" if "versionId" in query else verb)
        bucket.last_key = key
        if key not in bucket.keys:
            self.fail(403, "InvalidAccessKeyId")
        elif error := bucket.refuse(verb, name):
            self.fail(*error)
        elif "versioning" in query:
            self.reply(200, b"<Result><Status>Enabled</Status></Result>")
        elif verb == "LIST":
            self.list(query)
        elif verb == "PUT":
            self.put(name, body)
        elif verb == "DELETE":
            bucket.objects.pop(name, None)
            self.reply(204)
        elif (data := bucket.objects.get(name)) is None:
            self.fail(404, "NoSuchKey")
        else:
            self.get(data)

    do_GET = do_HEAD = do_PUT = do_DELETE = serve


@contextlib.contextmanager
def mock_s3():
    """Yields the Bucket."""
    tools.need("rclone")
    with tempfile.TemporaryDirectory() as folder, Bucket() as bucket, \
            mock.patch.dict(os.environ):
        configure(f"{folder}/rclone.conf", f"127.0.0.1:{bucket.server_port}")
        os.environ["RCLONE_CRYPT_FILENAME_ENCRYPTION"] = "off"
        threading.Thread(target=bucket.serve_forever, daemon=True).start()
        try:
            yield bucket
        finally:
            bucket.shutdown()
