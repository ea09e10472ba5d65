INSERT INTO crm.customers VALUES (:a, :n) ON CONFLICT (id) DO UPDATE SET score = :n; DELETE FROM crm.customers WHERE id = :b
UPDATE places SET site = ST_Point(:a / 3.0, :b, 4326), pixel = point(:n, -0.5), labels = labels || 'n=>:n', is_open = ~is_open WHERE id = :a
UPDATE places SET tags = ARRAY[':n', ''], readings[1] = :n.5 WHERE id = :a
