--- Inbox: what waits for a user; the trigger `welcome` of Messages writes here.
return {
  edition       = 2027,
  table         = "Inbox",
  partition_key = "UserID:S",
}
