--- Random Lua whose results depend on nothing but its text: calls of the standard functions, and small programs.
local programs = {}

--- Defines `run(cases)`, which returns a line for each function: its results, and what it has passed to `note`.
programs.PRELUDE = [[
local trace
local function show(value, depth)
  if type(value) == "string" then return "<" .. value:gsub("[^ -~]", function(c) return "\\" .. c:byte() end) .. ">" end
  if type(value) == "function" then return "function" end
  if type(value) ~= "table" then return value ~= value and "nan" or tostring(value) end
  local fields = {}
  for k, v in next, depth < 3 and value or {} do
    fields[#fields + 1] = show(k, depth + 1) .. "=" .. show(v, depth + 1)
  end
  table.sort(fields)
  return "{" .. table.concat(fields, ",") .. "}"
end
local function note(...)
  trace[#trace + 1] = show(table.pack(...), 0)
  return ...
end
local function quietly(ok, ...) if ok then return ... end return "failed" end
local function proxy(list)
  return setmetatable({}, { __len = function() return #list end, __index = function(_, k) return list[note(k)] end,
    __newindex = function(_, k, v) list[note(k, v)] = v end })
end
local function call(f, ...)
  local results = table.pack(f(...))
  if f == string.gmatch or f == utf8.codes or f == ipairs or f == pairs then
    for a, b in table.unpack(results, 1, 3) do note(a, b) end
  end
  return results, ...
end
local function run(cases)
  local lines = {}
  for i, case in ipairs(cases) do
    trace = {}
    local results = table.pack(pcall(case))
    lines[i] = results[1] and show(results, 0) .. table.concat(trace) or "error " .. show(results[2], 0)
  end
  return lines
end
]]

-- In a rule, a semicolon separates the choices, and $name stands for another rule. The first choice ends the recursion.
local GRAMMAR = {
  int = "1; 0; 2; 3; 4; 7; -1; -2; -3; -9; 2.0; '2'",
  place = "$int; $int; $int; $int; nil; math.maxinteger; math.mininteger",
  number = "$int; 0.5; -1.5; -0.0; 1e15; 1e100; 2^53; 2^63; 1/0; -1/0; 0.1; 255; math.maxinteger; math.mininteger",
  code = "65; 0; 127; 128; 255; 256; 0x7FF; 0x800; 0xD800; 0xFFFF; 0x10FFFF; 0x110000; 0x7FFFFFFF; 0x80000000; -1",
  letter = [[a; a; b; B; 1; \x20; (; ); .; %; -; \x00; \n; \u{E9}; \u{20AC}; \u{1F600}]],
  text = "''; '$letter'; '$letter$letter$letter'; '$letter$letter$letter$letter$letter$letter'; 12.5",
  bytes = [[$text; $text; '$letter\xFF$letter'; '\xC0\x80'; 'a\xE2\x82'; '\u{D800}$letter'; '$letter\u{7FFFFFFF}']],
  numeral = "'10'; ' 0x1F '; '1e2'; '0x.8p1'; '1 2'; 'z'; '-'; '9223372036854775808'; 'inf'; '1\\0'; $number",
  class = "a; .; .; $letter; %a; %A; %c; %d; %g; %l; %p; %s; %S; %u; %w; %W; %x; %.; [a-b]; [^a]; [%d-]; []]; [a-%%]",
  item = "$class; $class*; $class+; $class-; $class?; ($item); ($item$item); (); %b(); %f[%w]; %f[^a]; %1; [; ^",
  pattern = "'$item'; '$item$item'; '^$item$item'; '$item$'; '$item$item$item'; ''",
  replacement = "'x'; '%0%0'; '<%1>'; '%2'; '%%'; '%'; 5; { a = 1, b = false, B = {} }; note; function() end",
  flags = "; ; ; -5; 05; +; #; .2; 10.3; 100",
  conversion = "d; i; u; c; x; X; o; e; f; g; G; a; q; q; y; %",
  layout = "b; B; <h; >I3; i16; j; T; f; d; n; s1; z; c2; x; !4; Xi4; =l; i17",
  list = "{}; { 3, 1, 2 }; { 'b', 'a', 'c', 'a' }; { 1.5, 'x', true }; { $number, $number }; proxy { 2, 3, 1 }",
  named = "setmetatable({}, { __tostring = function() return $scalar end })",
  meta = "{}; nil; { __metatable = $scalar }; { __index = { 1 } }; { __pairs = function() return ipairs { 5 } end }",
  object = "$list; setmetatable({}, $meta)",
  scalar = "$int; $text; nil; true; false; 0.5",
  any = "$scalar; $scalar; $named; {}; note",
  callee = "note; error; function(...) error({ ... }) end; setmetatable({}, { __call = note })",
  date = "{ year = 2024, month = $int, day = $int, hour = $place, sec = $scalar }",
  time = "0; 86399; 1700000000; -1; 2^31; '5'; math.maxinteger",

  variable = "a; b; A; B; t.x; t[1]; o.x; _ENV.A; _G.B",
  operator = "+; -; *; //; %; /; ^; &; |; ~; <<; >>; ..; ==; ~=; <; <=; >; and; or; and; or",
  event = "add; sub; mul; idiv; mod; div; pow; band; bor; bxor; shl; shr; concat; eq; lt; le; unm; bnot; len; call; " ..
    "index; index; newindex; tostring",
  value = [[$int; $int; $variable; $variable; o; p; $scalar; ($value $operator $value); (o $operator p); (- $value);
    (~ $value); (# $value); (not $value); { $value, x = $value }; f($value, $value); o($value); select('#', ...); ...;
    rawget(_G, 'A'); (getmetatable(o) == mt); (function(...) $statement return $value end)($value); ($text):upper()]],
  statement = [[note($value); $variable = $value; $variable, $variable = $value, $value; local a = $value;
    local c <const>, _ <close> = $value note(c); if $value then $block elseif $value then $block else $block end;
    for a = $int, $int, $int do note(a) end; for _, b in ipairs($list) do $block end; while $value do $block break end;
    repeat local done = true $block until done; do if $value then goto @ end do $block end ::@:: end;
    mt.__$event = function(_, v) note(v) return $scalar end; mt.__$event = nil; mt.__index = t; mt.__newindex = t;
    setmetatable(o, $meta); rawset(_G, 'B', $value); do local _ENV = { A = 5 } note(A, B) end;
    function t:m(v) return self.x, v end note(t:m($value)); error($value)]],
  block = "$statement; $statement $statement",
  step = "note(quietly(pcall(function(...) $block end, 1, nil)))",
}

local CALLS = [[
  assert $any $any; error $any 0; getmetatable $object; setmetatable $object $meta; ipairs $object; pairs $object;
  next $list $place; pcall $callee $any; xpcall $callee type $any; rawequal $any $any; rawget $object $scalar;
  rawlen $object; rawset $object $scalar $any; select $place $any $any; tonumber $numeral; tonumber $numeral 16;
  tostring $number; tostring $named; type $any;
  string.byte $text $place $place; string.char $code $code; string.find $text $pattern $place $scalar;
  string.find $text $pattern; string.match $text $pattern $place; string.gmatch $text $pattern $place;
  string.gsub $text $pattern $replacement $place; string.gsub $text $pattern $replacement; string.len $text;
  string.format '%$flags$conversion' $number; string.format '%$flags$conversion' $any;
  string.format '%$flags\115|%s' $scalar $named; string.lower $bytes; string.upper $bytes; string.reverse $text;
  string.rep $text $int $text; string.sub $text $place $place; string.pack '$layout$layout' $number $scalar;
  string.packsize '$layout$layout'; string.unpack '$layout$layout' $text $place;
  table.concat $list $text $place $place; table.concat $list; table.insert $list $any; table.insert $list $place $any;
  table.move $list $int $int $place $list; table.move $list $int $int $int; table.pack $any $any;
  table.remove $list $place; table.sort $list; table.sort $list math.ult; table.unpack $list $place $place;
  utf8.char $code $code; utf8.codepoint $bytes $place $place $scalar; utf8.codes $bytes $scalar;
  utf8.len $bytes $place $place $scalar; utf8.len $bytes 1 -1 $scalar; utf8.offset $bytes $int $place;
  utf8.offset $bytes $int; os.time $date; os.date '!%c|%$conversion' $time; os.date '*t' $time; os.difftime $time $time;
  math.abs $number; math.ceil $number; math.floor $numeral; math.fmod $number $number; math.modf $number;
  math.sqrt $number; math.exp $number; math.log $number $number; math.sin $number; math.cos $number; math.tan $number;
  math.asin $number; math.acos $number; math.atan $number $number; math.deg $number; math.rad $number;
  math.max $number $number; math.min $number $number; math.tointeger $numeral; math.type $any; math.ult $int $int]]

local function split(rule)
  local choices = {}
  for choice in (rule .. ";"):gmatch "%s*(.-);" do choices[#choices + 1] = choice end
  return choices
end

local rules, calls, labels = {}, split(CALLS), 0
for name, rule in pairs(GRAMMAR) do rules[name] = split(rule) end

local function expand(text, depth)
  labels = labels + 1
  return (text:gsub("@", "label" .. labels):gsub("%$(%l+)", function(name)
    return expand(rules[name][depth > 6 and 1 or math.random(#rules[name])], depth + 1)
  end))
end

--- The body of a function that calls a standard function. Now and then an argument is missing or has any type.
---@return string
function programs.call()
  local words = {}
  for word in calls[math.random(#calls)]:gmatch "%S+" do
    -- With other arguments, these would show the time, an address or the wording of an error.
    local may_vary = words[1] and not (" os.time os.date tostring pcall "):find(" " .. words[1] .. " ", 1, true) and
      not (words[2] or ""):find "|"
    if may_vary and math.random(20) == 1 then break end
    words[#words + 1] = may_vary and math.random(12) == 1 and "$any" or word
  end
  return expand(("return call(%s)"):format(table.concat(words, ", ")), 0)
end

--- The body of a function with all kinds of statements and operators, global variables, and a metatable that changes.
---@return string
function programs.program()
  return expand([[A, B = 3, nil local a, b, t, mt = 1, 2.5, { 4, x = 5 }, {}
    local o, p, f = setmetatable({}, mt), setmetatable({}, mt), function(x, ...) return ..., x end ]] ..
    ("mt.__$event = function() return $scalar end "):rep(8) .. ("$step "):rep(6) .. "return a, b, A, B, t, o", 0)
end

return programs
