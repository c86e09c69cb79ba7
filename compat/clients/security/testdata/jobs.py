"""What the Python clients share. The jobs come as JSON on standard input; clients_test.go describes them."""
import json
import os
import signal
import sys

LIMIT_SECONDS = 110  # ends a job that hangs, before the test kills only its parent


def value(n):
    return b"%d," % n * 10000


def check(n, got):
    if got != value(n):
        raise ValueError("record %d has another value" % n)


def finish(job, result):
    """Reports the result and ends the job's process, from any thread."""
    os.write(1, ("result\t%s\t%s\n" % (job["Topic"], " ".join(str(result).split()))).encode())
    os._exit(0)


def run(produce, consume):
    """Does each job in a process of its own."""
    children = []
    for job in json.load(sys.stdin):
        if child := os.fork():
            children.append(child)
            continue
        signal.alarm(LIMIT_SECONDS)
        try:
            produce(job)
            consume(job)
            finish(job, "ok")
        except Exception as e:
            finish(job, repr(e))
    for child in children:
        os.waitpid(child, 0)
