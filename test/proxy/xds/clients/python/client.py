"""The client for grpcio. ../README.md describes its commands."""

import json
import os
import sys
import threading
import time
from collections import Counter

import grpc

TIMEOUT_SECONDS = 5
output_lock = threading.Lock()


def print_line(value):
    with output_lock:
        print(json.dumps(value, separators=(",", ":")), flush=True)


class Run:
    def __init__(self, who, words):
        self.who = who
        self.id, self.left, self.callers, self.delay_ms, self.pause_ms = map(int, words[:5])
        self.metadata = [tuple(words[5:])] if words[5:] else None
        self.lock = threading.Lock()
        self.instances = Counter()
        self.failures = Counter()

    def stop(self):
        with self.lock:
            self.left = 0

    def take_call(self):
        with self.lock:
            self.left -= 1
            return self.left >= 0

    def keep_calling(self):
        timeout = TIMEOUT_SECONDS + self.delay_ms / 1000
        while self.take_call():
            try:
                name = self.who(str(self.delay_ms).encode(), timeout=timeout, metadata=self.metadata)
                counter, key = self.instances, name.decode()
            except grpc.RpcError as error:
                counter, key = self.failures, (error.code().value[0], error.details() or "")
            with self.lock:
                counter[key] += 1
            time.sleep(self.pause_ms / 1000)

    def execute(self):
        callers = [threading.Thread(target=self.keep_calling) for _ in range(self.callers)]
        for caller in callers:
            caller.start()
        for caller in callers:
            caller.join()
        errors = [{"code": code, "message": text, "count": count} for (code, text), count in self.failures.items()]
        print_line({"id": self.id, "instances": self.instances, "errors": errors})


def main():
    channel = grpc.insecure_channel(sys.argv[1])
    who = channel.unary_unary("/test.Echo/Who")
    print_line({"ready": True})
    runs = {}
    for line in sys.stdin:
        command, *words = line.split()
        if command == "run":
            runs[words[0]] = Run(who, words)
            threading.Thread(target=runs[words[0]].execute, daemon=True).start()
        elif command == "stop":
            runs[words[0]].stop()
        else:
            sys.exit(f"unknown command: {command}")
    # The interpreter's own shutdown can hang while threads are in a call.
    os._exit(0)


main()
