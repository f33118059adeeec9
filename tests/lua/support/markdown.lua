--- Markdown as our pages are written, taken apart: blocks of code, sessions, tables, headings and links.
local markdown = {}

function markdown.read(path)
  local file = assert(io.open(path, "rb"))
  local text = file:read("a")
  file:close()
  return text
end

--- The blocks between ``` lines.
-- @treturn {{language=string,text=string,line=number},...} `line` is that of the block's first line
function markdown.blocks(text)
  local blocks, open, number = {}, nil, 0
  for line in text:gmatch("([^\n]*)\n") do
    number = number + 1
    local language = line:match("^```([^`]*)$")
    if language and open then
      blocks[#blocks + 1], open = open, nil
    elseif language then
      open = { language = language, text = "", line = number + 1 }
    elseif open then
      open.text = open.text .. line .. "\n"
    end
  end
  assert(open == nil, "a block of code has no end")
  return blocks
end

--- The same text without its blocks of code.
function markdown.prose(text)
  return (("\n" .. text):gsub("\n```.-\n```", "\n"))
end

--- `> COMMAND`, or behind another prompt, and the lines that answered it, as often as they come.
-- @treturn {{command=string,reply=string},...}
function markdown.session(text, prompt)
  local steps = {}
  for line in text:gmatch("([^\n]*)\n") do
    local command = line:match("^%" .. (prompt or ">") .. " ?(.*)")
    if command then
      steps[#steps + 1] = { command = command, reply = "" }
    else
      assert(steps[1], "a session begins with a command, found: " .. line)
      steps[#steps].reply = steps[#steps].reply .. line .. "\n"
    end
  end
  return steps
end

--- What stands under a heading, up to the next one.
function markdown.section(text, heading)
  text = markdown.prose(text) .. "\n#"
  local _, from = text:find("\n#+ " .. heading:gsub("%p", "%%%0") .. "\n")
  return text:sub(assert(from, "there is no heading " .. heading), text:find("\n#", from, true))
end

--- The rows of the tables in `text`, without their heads: a list of cells each.
function markdown.rows(text)
  local rows = {}
  for line in text:gmatch("[^\n]+") do
    if line:match("^|[-|]+$") then
      rows[#rows] = nil -- that was the head
    elseif line:match("^|") then
      local cells = {}
      for cell in line:sub(2):gsub("\\|", "\0"):gmatch("%s*(.-)%s*|") do
        cells[#cells + 1] = cell:gsub("%z", "|")
      end
      rows[#rows + 1] = cells
    end
  end
  return rows
end

--- What stands between backticks.
function markdown.words(text)
  local words = {}
  for word in text:gmatch("`([^`]+)`") do words[#words + 1] = word end
  return words
end

--- The names by which links reach the headings of a page, as a set.
function markdown.anchors(text)
  local anchors = {}
  for heading in markdown.prose(text):gmatch("\n#+ ([^\n]+)") do
    anchors[heading:lower():gsub("[^%w _-]", ""):gsub(" ", "-")] = true
  end
  return anchors
end

--- Where the links of a page lead.
function markdown.links(text)
  local links = {}
  for link in markdown.prose(text):gmatch("%]%(([^)]+)%)") do links[#links + 1] = link end
  return links
end

return markdown
