REPLACE INTO links VALUES ('a:a', 18446744073709551615 - :n), ('A:a', :n); DELETE FROM links WHERE code = 'A:b'
UPDATE links SET code = upper(code) WHERE code = 'a:a'
UPDATE places SET site = ST_SRID(POINT(100 + :a / 3, :b), 4326), area = LINESTRING(POINT(0, 0), POINT(:n, 1)), is_open = :n % 2, tags = 'y' WHERE id = :a
UPDATE customers SET seen_at = now() WHERE id = :a; UPDATE customers SET seen_at = 0 WHERE id = :b
