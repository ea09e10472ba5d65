CREATE TABLE int_to_bigint (id INT PRIMARY KEY, v INT);
INSERT INTO int_to_bigint VALUES (1, 1), (2, NULL), (3, NULL), (4, 40);

CREATE TABLE int_to_varchar (id INT PRIMARY KEY, v INT);
INSERT INTO int_to_varchar VALUES (1, 1), (2, NULL), (3, NULL), (4, 40);

CREATE TABLE date_to_datetime (id INT PRIMARY KEY, v DATE);
INSERT INTO date_to_datetime VALUES (1, '2026-03-01'), (2, NULL), (3, NULL), (4, '2026-01-15');

CREATE TABLE wider_decimal (id INT PRIMARY KEY, v DECIMAL(8,2));
INSERT INTO wider_decimal VALUES (1, 19.99), (2, NULL), (3, NULL), (4, 40);

CREATE TABLE float_to_double (id INT PRIMARY KEY, v FLOAT);
INSERT INTO float_to_double VALUES (1, 1.5), (2, NULL), (3, NULL), (4, 40);

CREATE TABLE finer_datetime (id INT PRIMARY KEY, v DATETIME);
INSERT INTO finer_datetime VALUES (1, '2026-03-01 08:00:00'), (2, NULL), (3, NULL), (4, '2026-01-15 06:00:00');

CREATE TABLE longer_varchar (id INT PRIMARY KEY, v VARCHAR(5));
INSERT INTO longer_varchar VALUES (1, 'ash'), (2, NULL), (3, NULL), (4, 'fir');

CREATE TABLE varchar_to_int (id INT PRIMARY KEY, v VARCHAR(20));
INSERT INTO varchar_to_int VALUES (1, '1'), (2, NULL), (3, NULL), (4, '40');

CREATE TABLE unchanged (id INT PRIMARY KEY, v INT);
INSERT INTO unchanged VALUES (1, 1), (2, NULL), (3, NULL), (4, 40);

CREATE TABLE no_key (id INT, v INT);
INSERT INTO no_key VALUES (1, 1), (2, NULL), (3, NULL), (4, 40);

CREATE TABLE key_to_bigint (id INT PRIMARY KEY, v INT);
INSERT INTO key_to_bigint VALUES (1, 1), (2, NULL), (3, NULL), (4, 40);

CREATE TABLE added_column (id INT PRIMARY KEY, v INT);
INSERT INTO added_column VALUES (1, 1), (2, NULL), (3, NULL), (4, 40);

CREATE TABLE wider_key (id INT PRIMARY KEY, region VARCHAR(8) NOT NULL, v INT);
INSERT INTO wider_key VALUES (1, 'eu', 1), (2, 'eu', NULL), (3, 'eu', NULL), (4, 'eu', 40);

CREATE TABLE products (id INT PRIMARY KEY, price DECIMAL(10,2), released DATE, updated DATETIME, photo BLOB, name TEXT);
INSERT INTO products VALUES
  (1, 19.99, '2026-03-01', '2026-03-02 17:45:00', X'00FF10', 'café table'),
  (2, 5, '2026-01-15', '2026-01-16 08:00:00', X'01', 'lamp');
