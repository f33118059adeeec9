return { table = "Sessions", sessions = true }
