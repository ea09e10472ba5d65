-- Extremes.
INSERT INTO THINGS VALUES (
  2, -2147483648, 32767, false, 'NaN', '-Infinity', -9999999999.99, -123456789012345678901234567890.000000001,
  '', '', '', '', '0001-01-01', '00:00', '23:59:59.999', '00:00+00', 'infinity', '1969-12-31 23:59:59.999',
  '-infinity', '-00:00:00.000001', '"text"', 'null', NULL, 'sad', '::1', '{}', '{}', '{NULL}', '{}', '{}');
-- NULL, also where the column has a default.
INSERT INTO THINGS (id, qty, name) VALUES (3, 0, NULL), (4, 4, 'gone');
INSERT INTO THINGS (id, qty, wall, wall3, day) VALUES (7, 0, '-infinity', 'infinity', '9999-12-31');
-- Values that lie in TOAST, and an update that leaves them alone.
ALTER TABLE THINGS ALTER body SET STORAGE EXTERNAL, ALTER data SET STORAGE EXTERNAL, ALTER docb SET STORAGE EXTERNAL,
  ALTER tags SET STORAGE EXTERNAL, ALTER counts SET STORAGE EXTERNAL, ALTER refs SET STORAGE EXTERNAL;
INSERT INTO THINGS (id, qty, body, data, docb, tags, counts, refs) VALUES (
  5, 1, repeat('x', 2400), repeat('y', 2400)::bytea, jsonb_build_array(repeat('z', 2400)), ARRAY[repeat('t', 2400)],
  array_fill(9, ARRAY[600]), array_fill('6ba7b810-9dad-11d1-80b4-00c04fd430c8'::uuid, ARRAY[150]));
UPDATE THINGS SET qty = 2 WHERE id = 5;
UPDATE THINGS SET price = 20 WHERE id = 1;
UPDATE THINGS SET id = 6 WHERE id = 3;
DELETE FROM THINGS WHERE id = 4;
