return require("lib.registers")("Items")
