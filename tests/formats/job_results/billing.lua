return {
  jobs = {
    invoices = { cron = "0 3 1 6 *", run = function() error "the bank does not answer" end },
    tidy = { run = function() end },
  },
}
