-- The insert of id 99 is the last change of each table.

INSERT INTO int_to_bigint VALUES (5, 2147483647), (6, NULL);
UPDATE int_to_bigint SET v = -7 WHERE id = 2;
DELETE FROM int_to_bigint WHERE id = 3;
ALTER TABLE int_to_bigint MODIFY v BIGINT;
INSERT INTO int_to_bigint VALUES (7, 9007199254740993), (8, NULL);
UPDATE int_to_bigint SET v = -5000000000 WHERE id = 6;
DELETE FROM int_to_bigint WHERE id = 4;
INSERT INTO int_to_bigint VALUES (99, 12);

INSERT INTO int_to_varchar VALUES (5, 42), (6, NULL);
UPDATE int_to_varchar SET v = -7 WHERE id = 2;
DELETE FROM int_to_varchar WHERE id = 3;
ALTER TABLE int_to_varchar MODIFY v VARCHAR(20);
INSERT INTO int_to_varchar VALUES (7, '007'), (8, NULL);
UPDATE int_to_varchar SET v = 'A-12' WHERE id = 6;
DELETE FROM int_to_varchar WHERE id = 4;
INSERT INTO int_to_varchar VALUES (99, '12');

INSERT INTO date_to_datetime VALUES (5, '1969-12-31'), (6, NULL);
UPDATE date_to_datetime SET v = '2024-02-29' WHERE id = 2;
DELETE FROM date_to_datetime WHERE id = 3;
ALTER TABLE date_to_datetime MODIFY v DATETIME;
INSERT INTO date_to_datetime VALUES (7, '2026-03-02 17:45:00'), (8, NULL);
UPDATE date_to_datetime SET v = '2026-03-03 00:00:01' WHERE id = 6;
DELETE FROM date_to_datetime WHERE id = 4;
INSERT INTO date_to_datetime VALUES (99, '2026-03-04 00:00:00');

INSERT INTO wider_decimal VALUES (5, 999999.99), (6, NULL);
UPDATE wider_decimal SET v = -0.05 WHERE id = 2;
DELETE FROM wider_decimal WHERE id = 3;
ALTER TABLE wider_decimal MODIFY v DECIMAL(12,4);
INSERT INTO wider_decimal VALUES (7, 0.0049), (8, NULL);
UPDATE wider_decimal SET v = 12345678.9012 WHERE id = 6;
DELETE FROM wider_decimal WHERE id = 4;
INSERT INTO wider_decimal VALUES (99, 12.5);

INSERT INTO float_to_double VALUES (5, 0.1), (6, NULL);
UPDATE float_to_double SET v = -7.25 WHERE id = 2;
DELETE FROM float_to_double WHERE id = 3;
ALTER TABLE float_to_double MODIFY v DOUBLE;
INSERT INTO float_to_double VALUES (7, 0.123456789012345), (8, NULL);
UPDATE float_to_double SET v = 1e100 WHERE id = 6;
DELETE FROM float_to_double WHERE id = 4;
INSERT INTO float_to_double VALUES (99, 12.5);

INSERT INTO finer_datetime VALUES (5, '1969-12-31 23:59:59'), (6, NULL);
UPDATE finer_datetime SET v = '2024-02-29 12:30:00' WHERE id = 2;
DELETE FROM finer_datetime WHERE id = 3;
ALTER TABLE finer_datetime MODIFY v DATETIME(6);
INSERT INTO finer_datetime VALUES (7, '2026-03-02 17:45:00.123456'), (8, NULL);
UPDATE finer_datetime SET v = '2026-03-03 00:00:00.000001' WHERE id = 6;
DELETE FROM finer_datetime WHERE id = 4;
INSERT INTO finer_datetime VALUES (99, '2026-03-04 09:00:00');

INSERT INTO longer_varchar VALUES (5, 'birch'), (6, NULL);
UPDATE longer_varchar SET v = 'elm' WHERE id = 2;
DELETE FROM longer_varchar WHERE id = 3;
ALTER TABLE longer_varchar MODIFY v VARCHAR(40);
INSERT INTO longer_varchar VALUES (7, 'a name of more than five letters'), (8, NULL);
UPDATE longer_varchar SET v = 'copper beech' WHERE id = 6;
DELETE FROM longer_varchar WHERE id = 4;
INSERT INTO longer_varchar VALUES (99, 'oak');

INSERT INTO varchar_to_int VALUES (5, '42'), (6, NULL);
UPDATE varchar_to_int SET v = '-7' WHERE id = 2;
DELETE FROM varchar_to_int WHERE id = 3;
ALTER TABLE varchar_to_int MODIFY v INT;
INSERT INTO varchar_to_int VALUES (7, 7), (8, NULL);
UPDATE varchar_to_int SET v = 2147483647 WHERE id = 6;
DELETE FROM varchar_to_int WHERE id = 4;
INSERT INTO varchar_to_int VALUES (99, 12);

INSERT INTO unchanged VALUES (5, 42), (6, NULL);
UPDATE unchanged SET v = -7 WHERE id = 2;
DELETE FROM unchanged WHERE id = 3;
INSERT INTO unchanged VALUES (7, 7), (8, NULL);
UPDATE unchanged SET v = 8 WHERE id = 6;
DELETE FROM unchanged WHERE id = 4;
INSERT INTO unchanged VALUES (99, 12);

INSERT INTO no_key VALUES (5, 42), (6, NULL);
UPDATE no_key SET v = -7 WHERE id = 2;
DELETE FROM no_key WHERE id = 3;
INSERT INTO no_key VALUES (7, 7), (8, NULL);
UPDATE no_key SET v = 8 WHERE id = 6;
DELETE FROM no_key WHERE id = 4;
INSERT INTO no_key VALUES (99, 12);

INSERT INTO key_to_bigint VALUES (5, 42), (6, NULL);
UPDATE key_to_bigint SET v = -7 WHERE id = 2;
DELETE FROM key_to_bigint WHERE id = 3;
ALTER TABLE key_to_bigint MODIFY id BIGINT;
INSERT INTO key_to_bigint VALUES (5000000000, 7), (5000000001, NULL);
UPDATE key_to_bigint SET v = 8 WHERE id IN (6, 5000000000);
DELETE FROM key_to_bigint WHERE id IN (4, 5000000001);
INSERT INTO key_to_bigint VALUES (99, 12);

INSERT INTO added_column VALUES (5, 42), (6, NULL);
UPDATE added_column SET v = -7 WHERE id = 2;
DELETE FROM added_column WHERE id = 3;
ALTER TABLE added_column ADD w VARCHAR(20);
INSERT INTO added_column VALUES (7, 7, 'ash'), (8, NULL, NULL);
UPDATE added_column SET w = 'birch' WHERE id = 6;
DELETE FROM added_column WHERE id = 4;
INSERT INTO added_column VALUES (99, 12, 'elm');

INSERT INTO wider_key VALUES (5, 'eu', 42), (6, 'eu', NULL);
UPDATE wider_key SET v = -7 WHERE id = 2;
DELETE FROM wider_key WHERE id = 3;
ALTER TABLE wider_key DROP PRIMARY KEY, ADD PRIMARY KEY (id, region);
INSERT INTO wider_key VALUES (1, 'us', 7), (1, 'asia', NULL), (2, 'us', 9);
UPDATE wider_key SET v = 8 WHERE id = 1 AND region = 'asia';
DELETE FROM wider_key WHERE id = 2 AND region = 'us';
INSERT INTO wider_key VALUES (99, 'eu', 12);

INSERT INTO products VALUES (3, 7.5, '1969-12-31', '1969-12-31 23:59:59', X'', 'desk'), (4, NULL, NULL, NULL, NULL, NULL);
UPDATE products SET price = -0.05 WHERE id = 3;
DELETE FROM products WHERE id = 2;
INSERT INTO products VALUES (99, 99999999.99, '2024-02-29', '2024-02-29 12:30:00', X'CAFE', 'chair');
