--- The routes that make the table Links a web service.
local CODE_BYTES_MAX = 40

return {
  procedures = {
    shorten = { callers = "anyone", route = "PUT /s/:code", run = function(db, request)
      local code, url = request.params.code, request.query.url or ""
      if #code > CODE_BYTES_MAX or not code:find "^[%w-]+$" or not url:find "^%g+$" then
        return { status = 400, body = "expected PUT /s/CODE?url=URL\n" }
      end
      if db:get("Links", { Code = code }) then return { status = 409, body = "that code is taken\n" } end
      db:put("Links", { Code = code, Url = url })
      return { status = 201 }
    end },

    follow = { callers = "anyone", route = "GET /s/:code", run = function(db, request)
      local code = request.params.code
      local link = #code <= CODE_BYTES_MAX and db:get("Links", { Code = code })
      if not link then return { status = 404, body = "there is no such link\n" } end
      db:update("Links", { Code = code }, { add = { Hits = 1 } })
      return { status = 302, headers = { location = link.Url } }
    end },
  },
}
