--- The books of loans.lua.
return { table = "Books", partition_key = "Isbn:N" }
