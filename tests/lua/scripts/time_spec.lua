--- perilune.time, and the fields `zone` and `cron` of a job.
local perilune = require "perilune"
local scratch = require "scratch"

local time, BERLIN, NINE = perilune.time, "Europe/Berlin", 1806217200 -- 2027-03-28, 9:00 there

describe("perilune.time", function()
  after_each(scratch.clean)

  it("reads what people and programs write", function()
    for text, after in pairs { ["2027-03-28T09:00"] = 0, [" 2027-03-28 9:00 "] = 0, ["2027-03-28t07:00:00z"] = 0,
      ["20270328T070000Z"] = 0, ["2027-03-28 08:00:00 +0100"] = 0, ["2027-03-28 02:00-05"] = 0,
      ["2027-03-28 07:00:00 UTC"] = 0, ["2027-03-28T09:00:00.250"] = 0.25, ["2027-03-28T09:00:00,500000999"] = 0.5,
      ["2027-03-28T09:00:60"] = 59, ["2027-03-28"] = -8 * 3600, ["2027-03-28T16:00+09:00[Asia/Tokyo]"] = 0 } do
      assert.are.equal(NINE + after, time.parse(text, BERLIN), text)
    end
    assert.are.equal("integer", math.type(time.parse "2027-03-28T07:00:00.000Z"))
  end)

  it("returns a message for any other text", function()
    for _, text in ipairs { "", "tomorrow", "28.03.2027", "2027-02-29", "2027-13-01", "2027-0328", "0000-01-01",
      "2027-03-28T", "2027-03-28T24:00", "2027-03-28 09", "2027-03-28 09:00 PM", "2027-03-28 09:00:00.", "1806217200",
      "2027-03-28T09:00+25:00", "2027-03-28T09:00Z+01", "2027-03-28\0", "2027-03-28T09:00 01:00",
      "2027-03-28T09:00[Asia/Tokyo]", "2027-03-28T09:00Z[UTC" } do
      local parsed, problem = time.parse(text, BERLIN)
      assert.is_nil(parsed, text)
      assert.matches("is not a valid time", problem)
    end
    assert.matches("no time zone was given", select(2, time.parse "2027-03-28 09:00"))
    assert.matches("the name of its zone", select(2, time.parse "Sun, 28 Mar 2027 07:00:00 CET"))
    assert.matches("expected a date", select(2, time.parse "28 Mar 2027 07:00 PM"))
    assert.matches("does not exist", select(2, time.parse("2027-03-28 02:30", BERLIN, { ambiguous = "reject" })))
  end)

  it("reads the dates of HTTP and e-mail", function()
    for _, text in ipairs { "Sun, 28 Mar 2027 07:00:00 GMT", "Sunday, 28-Mar-27 07:00:00 GMT", "28 March 2027 7:00 Z",
      "Sun, 28-Mar-2027 07:00:00 GMT", "28 Mar 2027 09:00 +0200", "sun,28 MAR 27 07:00:00 ut",
      "Sun, 28 Mar 2027\r\n 09:00:00 +0200 (CEST)", "Sat, 27 Mar 2027 23:00:00 PST", "28 Mar 2027 03:00:00 EDT",
      "Sun, 28 Mar 2027 07:00:00 -0000", "Sun, 28 Mar 2027 07:00:00 UTC", "Sun Mar 28 07:00:00 2027" } do
      assert.are.equal(NINE, time.parse(text), text)
    end
    for _, text in ipairs { "Sun, 6 Nov 94 08:49:37 GMT", "Sunday, 06-Nov-94 08:49:37 GMT",
      "Sun Nov  6 08:49:37 1994" } do
      assert.are.equal(784111777, time.parse(text), text)
    end
    assert.are.equal(NINE, time.parse("Sun Mar 28 09:00:00 2027", BERLIN))
    assert.are.equal(NINE, time.parse("28 Mar 2027 09:00", BERLIN))
    assert.are.equal(NINE, time.parse("Sun, 28 Mar 2027 07:00:00 GMT", BERLIN))
    for _, text in ipairs { "28 Mar 2027 09:00", "Sun, 28 Mar 2027", "Sun,", "30 Feb 2027 07:00 GMT",
      "28 Mar 2027 07:00 IST", "28 Mar 2027 07:00 GMT+0200", "28 Mar 2027 07:00 (GMT)", "28 Mar 20270 07:00 GMT",
      "28-Mar 2027 07:00 GMT", "028 Mar 2027 07:00 GMT", "Sun Mar 28 07:00:00 27", "Sun Mar 28 07:00:00 2027 PST",
      "28 Mar 2027 07:00 PM", "28 Mrz 2027 07:00 GMT", "Sun, 2027-03-28T07:00Z" } do
      assert.is_nil(time.parse(text), text)
    end
  end)

  it("reads no time that it cannot format", function()
    for _, text in ipairs { "0001-01-01T00:00:00+00:01", "9999-12-31T23:59:59-00:01", "31 Dec 9999 23:00 EST" } do
      assert.matches("not in the years 1 to 9999", select(2, time.parse(text)))
    end
    assert.is_nil(time.parse("0001-01-01", BERLIN))
    assert.are.equal("0001-01-01T00:00:00Z", time.format(time.parse "0001-01-01T00:00Z"))
    assert.matches("^9999%-12%-31T23:59:59%.9999", time.format(time.parse "9999-12-31T23:59:59.999999Z"))
  end)

  it("formats milliseconds in texts that sort like their times", function()
    local previous = ""
    for ms = -1001, 1001 do
      local text = time.format(NINE + ms / 1000, "UTC", "%FT%T.%3NZ")
      assert.is_true(previous < text and #text == #"2027-03-28T07:00:00.000Z", text)
      assert.are.equal(NINE + ms / 1000, time.parse(text))
      previous = text
    end
    assert.are.equal("00.999 00.999900", time.format(NINE + 0.9999, "UTC", "%S.%3N %S.%6N"))
    for _, pattern in ipairs { "%3", "%N", "%4N" } do assert.is_false(pcall(time.format, NINE, "UTC", pattern)) end
  end)

  it("formats, and keeps fractions", function()
    assert.are.equal("2027-03-28T09:00:00.123+02:00", time.format(NINE + 0.123, BERLIN))
    assert.are.equal("1969-12-31T23:59:59.999999Z", time.format(-0.000001))
    assert.are.equal("2027-03-28T07:00:00Z", time.format(perilune.decimal(NINE)))
    assert.are.equal("Sun 9h +0200 W12 %", time.format(NINE, BERLIN, "%a %-Hh %z W%V %%"))
    assert.are.equal(NINE + 0.123, time.make(time.fields(NINE + 0.123, BERLIN), BERLIN))
    assert.are.same({ year = 2027, month = 3, day = 28, hour = 9, min = 0, sec = 0, wday = 1, yday = 87, isdst = true,
      offset = 7200 }, time.fields(NINE, BERLIN))
  end)

  it("adds days and months on the calendar, and smaller units exactly", function()
    for _, case in ipairs {
      { "2027-01-31 09:00", { months = 1 }, "2027-02-28T09:00:00+01:00" },
      { "2028-02-29 09:00", { years = -1, days = 1 }, "2027-03-01T09:00:00+01:00" },
      { "2027-03-21 02:30", { weeks = 1 }, "2027-03-28T03:30:00+02:00" },
      { "2027-10-30 02:30", { days = 1, hours = 1 }, "2027-10-31T02:30:00+01:00" },
      { "2027-10-31 02:30+01", { minutes = 1.5, seconds = 0.5 }, "2027-10-31T02:31:30.500+01:00" },
    } do
      assert.are.equal(case[3], time.format(time.add(time.parse(case[1], BERLIN), case[2], BERLIN), BERLIN))
    end
    local date = time.fields(NINE, BERLIN)
    date.hour = 0
    assert.are.equal(NINE - 8 * 3600, time.make(date, BERLIN))
  end)

  it("raises an error that shows the cure", function()
    for _, case in ipairs {
      { 'did you mean "Europe/Berlin"', time.format, 0, "europe/berln" },
      { 'did you mean "America/New_York"', time.format, 0, "New York" },
      { "expected a name such as", time.format, 0, "UTC+2" },
      { "no time zone", time.format, 0, "localtime" },
      { "no time zone", time.format, 0, "Europe" },
      { "no time zone", time.format, 0, "Europe/../Europe/Berlin" },
      { "name of a time zone", time.format, 0, "UTC\0" },
      { "not milliseconds", time.format, NINE * 1000 },
      { "years 1 to 9999", time.fields, 0 / 0 },
      { "seconds since 1970 expected", time.fields, "2027" },
      { "expected a pattern", time.format, 0, nil, "YYYY-MM-DD" },
      { "leave out the !", time.format, 0, BERLIN, "!%F" },
      { "time zone expected, got table", time.add, 0, { days = 1 }, { ambiguous = "reject" } },
      { "invalid conversion", time.format, 0, nil, "%-" },
      { "no field day: expected years", time.add, 0, { day = 1 } },
      { "days must be an integer", time.add, 0, { days = 0.5 } },
      { "year must be from", time.add, 0, { years = 3000000 } },
      { "years 1 to 9999", time.add, 0, { hours = 1e11 } },
      { "ambiguous must be", time.add, 0, {}, nil, { ambiguous = "first" } },
      { "day must be a number", time.make, { year = 2027, month = 1 } },
      { "use perilune.time.add", time.make, { year = 2027, month = 2, day = 29 } },
      { "give their time zone", time.make, time.fields(NINE, BERLIN) },
      { "occurs twice", time.make, { year = 2027, month = 10, day = 31, hour = 2 }, BERLIN, { ambiguous = "reject" } },
    } do
      assert.error_matches(function() case[2](table.unpack(case, 3, 6)) end, case[1], 1, true)
    end
  end)

  it("takes the map of an item in a module, and cannot be changed there", function()
    local db = scratch.open { scripts = scratch.scripts { ["a.lua"] = [[
      assert(not pcall(function() perilune.time.add = nil end))
      return { table = "Plans", partition_key = "Id:N", before_write = function(_, new)
        return { Id = new.Id, Next = perilune.time.add(0, new.Every) }
      end }]] } }
    assert(db:put("Plans", { Id = 1, Every = { days = 1, hours = 1 } }))
    assert.are.equal(25 * 3600, db:get("Plans", { Id = 1 }).Next)
    assert.matches("a.lua:3: .*no field hour", (select(2, db:put("Plans", { Id = 1, Every = { days = 1, hour = 1 } }))))
  end)
end)

describe("a job", function()
  after_each(scratch.clean)

  it("needs no cron, but a zone that exists", function()
    local function module(fields)
      return { ["a.lua"] = "return {\njobs = { j = { run = function() end, " .. fields .. " } } }" }
    end
    local scripts = scratch.scripts(module "")
    local db = scratch.open { scripts = scripts }
    assert(db:run_job "j")
    for fields, problem in pairs { ["cron = '@daily', zone = 'Europe/Berln'"] = 'did you mean "Europe/Berlin"',
      ["cron = '@daily', zone = 2"] = "expected a time zone", ["zone = 'UTC'"] = "add cron" } do
      scratch.write_scripts(scripts, module(fields))
      assert.matches("a.lua:2: jobs.j.zone: .*" .. problem, (select(2, db:reload())))
    end
  end)
end)
