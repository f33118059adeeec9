return {
  table = "Posts", partition_key = "Id:S",
  indexes = { ByTag = { partition_key = "Tag:S", project = function(post) return post.Entries end } },
}
