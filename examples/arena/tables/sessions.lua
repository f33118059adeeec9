--- Sessions: who is signed in, and until when. Each call of a browser checks its item here.
return { table = "Sessions", sessions = true }
