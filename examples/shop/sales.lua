--- Sales: running totals of each product's paid orders. A trigger of Orders keeps them.
return { edition = 2027, table = "Sales", partition_key = "ProductID:S" }
