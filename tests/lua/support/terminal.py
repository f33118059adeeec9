"""A person at a terminal: terminal.py COLUMNS LINES STEPS PROGRAM [ARGUMENT...]

STEPS is a JSON list of lists: a text to wait for, in what is shown after the last such text; the keys to type then; and
"running", unless they are for a line that is edited. In the end the terminal is watched until the program closes it; everything
that was shown is printed. When a text does not come within a minute the exit status is 1."""
import fcntl
import json
import os
import pty
import re
import select
import struct
import sys
import termios
import time

PATIENCE_S = 60 * int(os.environ.get("PL_TIME_FACTOR", 1))
columns, lines, steps, *command = sys.argv[1:]


def plain(shown):
    """Without what moves the cursor and colours."""
    return re.sub(r"\x1b\[[0-9;?]*[A-Za-z]|\x1b[=>]|\r|\x07", "", shown.decode("utf-8", "replace"))


def read_more(screen):
    """b"" when the program has closed the terminal, None when nothing comes."""
    if not select.select([screen], [], [], PATIENCE_S)[0]:
        return None
    try:
        return os.read(screen, 65536)
    except OSError:
        return b""


def wait_for_editor(screen):
    """A prompt is shown a moment before the terminal hands over single keys, and nothing tells when it does."""
    end = time.monotonic() + PATIENCE_S
    while termios.tcgetattr(screen)[3] & termios.ICANON and time.monotonic() < end:
        time.sleep(0.005)


child, screen = pty.fork()
if child == 0:
    sys.stdin.buffer.raw.read(1)  # until the terminal has its size
    os.execvp(command[0], command)
fcntl.ioctl(screen, termios.TIOCSWINSZ, struct.pack("4H", int(lines), int(columns), 0, 0))
os.write(screen, b"\n")
shown, seen, status = b"", 0, 0
for text, keys, *state in json.loads(steps) + [[None, None]]:
    while text is None or plain(shown).find(text, seen) < 0:
        more = read_more(screen)
        if not more:
            status |= text is not None or more is None
            break
        shown += more
    if text is None or status:
        break
    seen = plain(shown).find(text, seen) + len(text)
    if not state:
        wait_for_editor(screen)
    os.write(screen, keys.encode())
print(plain(shown), end="")
os.close(screen)
os.waitpid(child, 0)
sys.exit(status)
