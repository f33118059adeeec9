return {
  table = "Kept", partition_key = "P:S", sort_key = "K:N", stream = "new_image", recovery_days = 7,
  indexes = { ByN = { partition_key = "N:N" } },
  migrations = {
    { name = "double", raw = true, run = function(item) return { P = item.P, K = item.K, N = item.N * 2 } end },
  },
}
