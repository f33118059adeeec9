return { table = "Totals", partition_key = "Id:S" }
