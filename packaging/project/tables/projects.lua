--- One item for each project, written by the trigger in tasks.lua.
---@type perilune.table_definition
return {
  table         = "Projects",
  partition_key = "ProjectId:S",
}
