--- The rate stops a rebuild of ten items halfway, and a restart gives it enough to finish.
return {
  table = "Marks", partition_key = "Id:N", throughput = { read = 1000, write = 1000 },
  indexes = {
    ByMark = {
      partition_key = "Mark:S", version = 2, throughput = { read = 1000, write = 1 },
      project = function(item) return { Mark = "new " .. item.Id, Load = ("x"):rep(20000) } end,
    },
  },
}
