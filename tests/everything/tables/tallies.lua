return { table = "Tallies", partition_key = "P:S" }
