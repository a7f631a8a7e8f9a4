"""Sends POST requests to PRICES_URL over one connection, and prints each answer or error."""

import os
import time

import requests

with requests.Session() as session:
    for _ in range(20_000):
        try:
            response = session.post(os.environ["PRICES_URL"], data="order")
            response.raise_for_status()
            print(response.text, flush=True)
        except requests.RequestException as error:
            print(f"error: {error}", flush=True)
        time.sleep(0.02)
