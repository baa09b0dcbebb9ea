"""Sends one request with Python's urllib as it comes: METHOD URL [BODY]. Prints the status and the answer."""

import sys
import urllib.error
import urllib.request

method, url, *body = sys.argv[1:]
data = body[0].encode() if body else None
request = urllib.request.Request(url, data, {"Content-Type": "application/json"}, method=method)
try:
    answer = urllib.request.urlopen(request)
except urllib.error.HTTPError as error:
    answer = error
print(answer.status, answer.read().decode())
