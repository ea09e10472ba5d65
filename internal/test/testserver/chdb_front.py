"""Serves chDB's engine as ClickHouse's HTTP interface would: a query, its settings and its data."""
import os
import sys
from http.server import BaseHTTPRequestHandler, HTTPServer
from urllib.parse import parse_qsl, urlsplit

from chdb import session

engine = session.Session(os.path.abspath("data"))


class Front(BaseHTTPRequestHandler):
    def do_POST(self):
        size = int(self.headers.get("Content-Length", 0))
        body = self.rfile.read(size)
        if len(body) < size:
            return
        settings = dict(parse_qsl(urlsplit(self.path).query))
        query = settings.pop("query", "")
        settings.pop("wait_end_of_query", None)
        if settings:
            clause = ",".join(f"{name}='{value}'" for name, value in settings.items())
            query = query.replace(" FORMAT ", f" SETTINGS {clause} FORMAT ")
        try:
            status, answer = 200, engine.query(query.encode() + b"\n" + body, "TSV").bytes()
        except Exception as error:
            status, answer = 500, str(error).encode()
        self.send_response(status)
        self.send_header("Content-Length", len(answer))
        self.end_headers()
        self.wfile.write(answer)

    do_GET = do_POST


HTTPServer(("127.0.0.1", int(sys.argv[1])), Front).serve_forever()
