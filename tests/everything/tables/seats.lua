return {
  table = "Seats", partition_key = "P:S", sort_key = "Guest:N",
  indexes = { BySeat = { sort_key = "Seat:N", unique = true } },
}
