return require("lib.registers")("Shared", { "us-east-1", "eu-west-1" })
