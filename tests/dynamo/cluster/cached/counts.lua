return { table = "Counts", partition_key = "P:S" }
