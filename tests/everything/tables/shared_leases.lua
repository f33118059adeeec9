return { table = "SharedLeases", partition_key = "P:S", ttl = "ExpiresAt", regions = { "us-east-1", "eu-west-1" } }
