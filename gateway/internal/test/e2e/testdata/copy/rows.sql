-- The rows that both engines have before the snapshot. Most of the staff precede their bosses.
INSERT INTO stores (id) SELECT n FROM numbers;
INSERT INTO staff (id, store_id) SELECT n, n FROM numbers;
UPDATE staff SET boss_id = id + 1 WHERE id < 30;
UPDATE stores SET manager_id = 31 - id;
INSERT INTO customers (id, email) SELECT n, concat(n, '@example.com') FROM numbers;
INSERT INTO orders (id, customer_id) SELECT n, 31 - n FROM numbers;
INSERT INTO items (order_id, line, quantity, price) SELECT n, 1, n, 19.99 FROM numbers;
INSERT INTO documents SELECT n, 0, repeat(concat('größe ', n), 600) FROM numbers;
INSERT INTO carts SELECT n, 1 FROM numbers;
INSERT INTO stock SELECT n, 10 FROM numbers;
INSERT INTO journal (step) VALUES (0);
INSERT INTO products SELECT n, concat('product ', n) FROM numbers;
INSERT INTO sessions SELECT n FROM numbers;
