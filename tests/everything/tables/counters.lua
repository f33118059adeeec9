-- It has no recovery_days, so its ADDs can share their locks.
return { table = "Counters", partition_key = "P:S" }
