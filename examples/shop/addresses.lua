--- Addresses: the customer of each e-mail address. The procedure `register` keeps it.
return { table = "Addresses", partition_key = "Mail:S" }
