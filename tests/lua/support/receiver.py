"""A webhook receiver on loopback, for receiver.lua. Usage: receiver.py FOLDER http|https

It prints its process id and port, and records connections and requests in FOLDER. The first segment of a request's
path chooses the response. It exits when its parent does.
"""
import collections
import http.server
import json
import os
import random
import ssl
import sys
import threading
import time

FOLDER, SCHEME = sys.argv[1:]
PARENT = os.getppid()
chance = random.Random(1)
lock = threading.Lock()
under_way = collections.Counter()


def record(name, value):
    with lock, open(f"{FOLDER}/{name}", "a", encoding="utf-8") as file:
        print(json.dumps(value), file=file)


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def answer(self, status, headers=(), body=b"hello"):
        self.send_response_only(status)
        for name, value in (*headers, ("Content-Length", str(len(body)))):
            self.send_header(name, value)
        self.end_headers()
        if self.command != "HEAD":
            self.wfile.write(body)

    def flood(self, head, piece, pause=0):
        self.wfile.write(b"HTTP/1.1 200 OK\r\n" + head)
        while True:
            self.wfile.write(piece)
            time.sleep(pause)

    def linger(self):
        """Wait for a moment, and return the number of requests to this path that are then under way."""
        with lock:
            under_way[self.path] += 1
        time.sleep(0.2)
        with lock:
            under_way[self.path] -= 1
            return under_way[self.path] + 1

    def respond(self):
        length = int(self.headers.get("Content-Length", 0))
        body = self.rfile.read(length)
        if len(body) < length:
            return
        action, _, argument = self.path[1:].partition("/")
        if action == "flaky":
            action = chance.choice(["ok"] * 6 + ["fail", "close"])
        if action == "gate":
            action = "handle" if os.path.exists(f"{FOLDER}/released-{argument.partition('/')[0]}") else "fail"
        if action == "linger":
            action = "handle-together" if self.linger() > 1 else "handle"
        record("requests", {"method": self.command, "path": self.path, "action": action, "body": body.decode(),
                            "headers": dict(self.headers)})
        while action == "hold" and not os.path.exists(f"{FOLDER}/released-{argument}"):
            time.sleep(0.05)
        if action == "close":
            self.close_connection = True
        elif action == "fail":
            self.answer(503)
        elif action.startswith("handle"):  # as a Lambda handler does
            self.answer(200, body=b"{}")
        elif action == "fail-first-record":
            first = json.loads(body)["Records"][0]["dynamodb"]["SequenceNumber"]
            self.answer(200, body=json.dumps({"batchItemFailures": [{"itemIdentifier": first}]}).encode())
        elif action == "redirect":
            self.answer(307, [("Location", f"http://{argument}/ok")])
        elif action == "endless-body":
            self.flood(b"\r\n", b"x" * 65536)
        elif action == "endless-headers":
            self.flood(b"", b"A: b\r\n" * 1000)
        elif action == "endless-line":
            self.flood(b"A: ", b"x" * 65536)
        elif action == "drip":
            self.flood(b"\r\n", b"x", 0.02)
        else:
            self.answer(200, [("X-Twice", "a"), ("x-twice", "b")])

    do_GET = do_HEAD = do_POST = do_PUT = do_DELETE = respond


class Server(http.server.ThreadingHTTPServer):
    request_queue_size = 128

    def verify_request(self, request, client_address):
        record("connections", client_address)
        return True

    def handle_error(self, request, client_address):
        if not isinstance(sys.exc_info()[1], OSError):  # clients are expected to disconnect
            super().handle_error(request, client_address)

    def service_actions(self):
        if os.getppid() != PARENT:
            sys.exit()


server = Server(("127.0.0.1", 0), Handler)
if SCHEME == "https":
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(f"{FOLDER}/ca.pem", f"{FOLDER}/key.pem")
    server.socket = context.wrap_socket(server.socket, server_side=True, do_handshake_on_connect=False)
print(os.getpid(), server.server_port, flush=True)
server.serve_forever()
