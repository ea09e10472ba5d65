-- Each line is a transaction for both engines. :a and :b are random keys, and :n counts the
-- transactions. products and sessions never change here, because the test plants differences in them.
INSERT INTO customers (id) VALUES (:a); INSERT INTO orders (id, customer_id) VALUES (:b, :a)
INSERT INTO customers (id, email) VALUES (:a, ':n@example.org')
UPDATE customers SET email = NULL WHERE email = ':b@example.com'; UPDATE customers SET email = ':b@example.com' WHERE id = :a
UPDATE customers SET tier = 'gold', nickname = 'name :n' WHERE id = :a
UPDATE customers SET id = :b WHERE id = :a
DELETE FROM customers WHERE id = :a
UPDATE orders SET customer_id = :b WHERE customer_id = :a; DELETE FROM customers WHERE id = :a
INSERT INTO orders (id, customer_id) VALUES (:a, :b); INSERT INTO items (order_id, line, quantity, price) VALUES (:a, 1, :b, :n.05)
INSERT INTO items (order_id, line, quantity, price) VALUES (:a, :b, 1, -0.:b)
UPDATE items SET quantity = quantity + 1 WHERE order_id = :a
UPDATE orders SET id = :b WHERE id = :a
INSERT INTO staff VALUES (:a, (SELECT min(id) FROM stores), :b); UPDATE stores SET manager_id = :a WHERE id = :b
UPDATE staff SET boss_id = :b WHERE id = :a
UPDATE stores SET id = :b WHERE id = :a
DELETE FROM staff WHERE id = :a AND id % 2 = 0
INSERT INTO documents VALUES (:a, 0, repeat('text :n ', 600))
UPDATE documents SET revision = revision + 1 WHERE id IN (:a, :b)
UPDATE documents SET revision = -1 WHERE id = :a; DELETE FROM documents WHERE id = :a
UPDATE places SET visits = visits + 1 WHERE id = :a
UPDATE places SET id = :b WHERE id = :a
TRUNCATE carts; INSERT INTO carts VALUES (:a, :n)
DELETE FROM carts WHERE id = :a; INSERT INTO carts VALUES (:a, :n)
DELETE FROM stock WHERE sku = :b; UPDATE stock SET sku = :b WHERE sku = :a
DELETE FROM stock WHERE sku = :a; INSERT INTO stock VALUES (:a, :n); UPDATE stock SET quantity = quantity - 1 WHERE sku = :b
