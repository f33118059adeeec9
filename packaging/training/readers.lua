--- The readers of loans.lua.
return { table = "Readers", partition_key = "Name:S" }
