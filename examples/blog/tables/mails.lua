--- One item for each address that is in use. Its key makes the address unique: see users.lua.
return { table = "Mails", partition_key = "Mail:S", before_write = require("lib.rules").only_scripts }
