return { table = "Leases", partition_key = "P:S", ttl = "ExpiresAt" }
