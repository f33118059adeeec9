return "Until:N"
