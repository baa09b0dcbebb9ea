"""Sends one request with Python's urllib as it comes: METHOD URL [BODY]. Prints the status and the response."""

import sys
import urllib.error
import urllib.request

method, url, *body = sys.argv[1:]
data = body[0].encode() if body else None
request = urllib.request.Request(url, data, {"Content-Type": "application/json"}, method=method)
try:
    response = urllib.request.urlopen(request)
except urllib.error.HTTPError as error:
    response = error
print(response.status, response.read().decode())
