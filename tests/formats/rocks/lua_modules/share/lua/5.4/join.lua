return function(folder, name) return folder .. package.config:sub(1, 1) .. name end
