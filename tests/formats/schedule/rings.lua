return { table = "Rings", partition_key = "Id:S" }
