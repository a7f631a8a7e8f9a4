"""`session.py COUNT DELAY_MS` calls the virtual name with one session, which keeps its connection."""

import sys

import requests

count, delay_ms = sys.argv[1:]
with requests.Session() as session:
    for _ in range(int(count)):
        try:
            response = session.post(f"http://web.virtual.rollcall.internal/{delay_ms}")
            response.raise_for_status()
            print(response.text, flush=True)
        except requests.RequestException as error:
            print(f"error: {error}", flush=True)
