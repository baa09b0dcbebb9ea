#!/usr/bin/env python3
"""The responding half of the tour's ping-pong: an slct process in Python, standard library only.

In Go:  for v := range ping { pong <- v }

All of its data are in the state, so the program can be killed and restarted at any point. Every request can be repeated:
a commit has a Lock and a Request-Id, so slct applies it once even if the response was lost.

Environment: BASES, the base URLs of the nodes, separated by spaces.
"""

import itertools
import json
import os
import sys
import time
import urllib.error
import urllib.request

STATE = "tour-pong"
bases = os.environ["BASES"].split()
nodes = itertools.cycle(bases)
reported = set()


def request(method, path, body=None, request_id=None):
    """Sends the request to one node after the other until one responds. Returns (status, JSON)."""
    for tries in range(1, 300):
        base = next(nodes)
        call = urllib.request.Request(base + path, method=method)
        if body is not None:
            call.data = json.dumps(body).encode()
            call.add_header("Content-Type", "application/json")
        if request_id is not None:
            call.add_header("Request-Id", request_id)
        try:
            with urllib.request.urlopen(call, timeout=40) as response:
                return response.status, json.load(response)
        except urllib.error.HTTPError as refusal:
            # 503: the request was not applied. 504: it may have been. In both cases the same request can be repeated.
            if refusal.code not in (503, 504):
                return refusal.code, json.load(refusal)
            report(base, refusal.code)
        except OSError as error:
            report(base, getattr(error, "reason", error))
        if tries % len(bases) == 0:
            time.sleep(0.2)
    sys.exit("no node responds")


def report(base, trouble):
    """Prints each problem once per node."""
    if (base, str(trouble)) not in reported:
        reported.add((base, str(trouble)))
        print(f"{base}: {trouble}; trying the next node", flush=True)


def select(case):
    return [{"ID": "1", "Cases": [case]}]


def next_step(data, result):
    """One iteration of the loop. Returns the new data and the next selects."""
    if result.get("Closed"):
        return data, []
    if result["Op"] == 2:
        return data, select({"Op": "recv", "Chan": "tour-ping"})
    value = result["Data"]
    return {"Seen": data["Seen"] + [value]}, select({"Op": "send", "Chan": "tour-pong", "Data": value})


def main():
    first = {"Data": {"Seen": []}, "Selects": select({"Op": "recv", "Chan": "tour-ping"})}
    status, response = request("PUT", f"/state/{STATE}", first, f"{STATE}-create")
    if status not in (200, 201):
        sys.exit(f"could not create the state: {response}")
    held = None
    while True:
        if held is None:
            _, states = request("GET", f"/state/poll?prefix={STATE}&wait=20&lease=5")
            if not states:
                continue
            held = states[0]
        data, selects = next_step(held["Data"], held["Results"][0])
        body = {"Lock": held["Lock"], "Data": data, "Selects": selects}
        wait = "?wait=20&lease=5" if selects else ""
        status, response = request("PUT", f"/state/{STATE}{wait}", body, f"{STATE}-{held['Version']}")
        if status == 200 and response["Status"] == "done":
            print(f"done after {len(data['Seen'])} pings", flush=True)
            return
        if status not in (200, 409):
            sys.exit(f"refused: {response}")
        # If the select was resolved during the wait, the response is the state with a new Lock. Otherwise the loop polls.
        held = response if status == 200 and "Lock" in response else None


main()
