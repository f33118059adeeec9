return { table = "Counts", partition_key = "Id:N" }
