"""Creates issues in Redmine, and shows their pages."""
import base64
import itertools
import json
import sys
import time
from urllib.error import HTTPError
from urllib.request import Request, urlopen

HEADERS = {"Content-Type": "application/json", "Authorization": "Basic " + base64.b64encode(b"admin:admin").decode()}


def request(path, body=None):
    with urlopen(Request("http://127.0.0.1:3000/" + path, body and json.dumps(body).encode(), HEADERS)) as response:
        return response.read()


for number in itertools.count(1):
    try:
        created = request("issues.json", {"issue": {"project_id": "shop", "subject": str(number)}})
        print(number, flush=True)
        request(f"issues/{json.loads(created)['issue']['id']}")
    except HTTPError as error:
        print(error, file=sys.stderr)
    time.sleep(0.5)
