"""Has a transactional client do what the lines of its input say; test/interop/harness/clientproc/process.go has the list."""

import asyncio
import select
import sys
import traceback

RECORDS = 10  # the maximum per transaction of copy


def waiting():
    """Whether there is a line: none is sent before the last one is answered, but to end a copy."""
    return bool(select.select([sys.stdin], [], [], 0)[0])


def answer(text):
    print(text, flush=True)


async def run(client, fenced):
    """Calls the method of client that a line names; fenced tells whether an error says that another producer has the id."""
    while line := await asyncio.to_thread(sys.stdin.readline):
        name, *words = line.split()
        try:
            done = getattr(client, name)(*(int(w) if w.isdigit() else w for w in words))
            if asyncio.iscoroutine(done):
                done = await done
            answer(f"ok {done or ''}")
        except Exception as e:
            traceback.print_exc()
            answer(f"{'fenced' if fenced(e) else 'failed'} {type(e).__name__} {e}".replace("\n", " "))


def joined(partitions):
    """What read answers: the values of each partition, by commas."""
    return " ".join(",".join(values) for values in partitions)
