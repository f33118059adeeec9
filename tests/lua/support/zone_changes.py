"""Prints what Python's zoneinfo says around each change of every Nth zone, from 1970 to 2045.

A line has the zone, a time, its text and abbreviation, and then a local time with its two readings.
"""
import sys
from bisect import bisect
from datetime import datetime, timedelta
from zoneinfo import ZoneInfo, available_timezones

STEP = 5 * 86400

for name in sorted(available_timezones() - {"localtime"})[::int(sys.argv[1])] + ["Europe/Dublin", "America/Nuuk"]:
    zone = ZoneInfo(name)

    def offset(time):
        return datetime.fromtimestamp(time, zone).utcoffset()

    offsets = [offset(time) for time in range(0, 2400000000, STEP)]
    changes = [i * STEP + bisect(range(STEP), False, key=lambda s: offset(i * STEP + s) != before)
               for i, before in enumerate(offsets[:-1]) if offsets[i + 1] != before]
    for change in [-4000000000, 200000000000] + changes:
        for time in (change + near for near in (-3601, -1800, -1, 0, 1799, 3600)):
            date = datetime.fromtimestamp(time, zone)
            local = datetime(1970, 1, 1) + timedelta(seconds=time) + offset(change - 1)
            readings = (int(local.replace(tzinfo=zone, fold=fold).timestamp()) for fold in (0, 1))
            print(name, time, date.isoformat(), date.tzname(), local.isoformat(), *readings)
