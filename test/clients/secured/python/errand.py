"""What a client is to do, from its command line; test/interop/security/clients.go describes it."""

import json
import sys
import types

errand = types.SimpleNamespace(**json.loads(sys.argv[1]))
values = [str(n).encode() for n in range(1, errand.count + 1)]


def report(value):
    print("record", value.decode())


def run(produce, consume):
    return {"produce": produce, "consume": consume}[errand.task]()
