return { table = "Logins", sessions = true }
