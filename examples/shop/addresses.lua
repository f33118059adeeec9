--- Addresses: the customer of each e-mail address. The procedure `register` keeps it.
return { edition = 2027, table = "Addresses", partition_key = "Mail:S" }
