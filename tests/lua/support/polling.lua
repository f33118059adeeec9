--- `for _ in polling() do ... end` repeats its body, with pauses, until a deadline that even a very busy machine meets.
-- The body returns or breaks when its condition holds, and the code after the loop reports the failure.
local DEADLINE_S = 120 * (os.getenv "PL_TIME_FACTOR" or 1)

return function()
  local deadline, round = os.time() + DEADLINE_S, 0
  return function()
    if os.time() > deadline then return nil end
    if round > 0 then os.execute(("exec sleep %.2f"):format(math.min(round, 20) / 100)) end
    round = round + 1
    return round
  end
end
