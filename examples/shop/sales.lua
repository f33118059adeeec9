--- Sales: running totals of each product's paid orders. A trigger of Orders keeps them.
return { table = "Sales", partition_key = "ProductID:S" }
