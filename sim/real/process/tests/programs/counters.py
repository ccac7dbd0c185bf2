"""Two threads count, and then it prints how many of their steps were lost: first with a call in the step, and then without."""

import threading
import time

split = whole = 0


def write(value):
    global split
    split = value


def count():
    global whole
    for _ in range(200):
        write(split + 1)
        seen = whole
        whole = seen + 1
        time.sleep(0.001)


other = threading.Thread(target=count)
other.start()
count()
other.join()
print(400 - split, 400 - whole)
