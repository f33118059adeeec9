return { table = "Shop", partition_key = "Id:S" }
