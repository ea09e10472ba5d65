-- The source database of TestDebeziumCopiesADatabase.
CREATE TABLE stores (id INT PRIMARY KEY, manager_id INT);
CREATE TABLE staff (
  id INT PRIMARY KEY, store_id INT NOT NULL, boss_id INT,
  FOREIGN KEY (store_id) REFERENCES stores (id) ON UPDATE CASCADE,
  FOREIGN KEY (boss_id) REFERENCES staff (id) ON DELETE SET NULL);
ALTER TABLE stores ADD FOREIGN KEY (manager_id) REFERENCES staff (id) ON DELETE SET NULL;

-- Debezium sends a zero date as 1970-01-01, which only a TIMESTAMP cannot mistake for a real date.
CREATE TABLE customers (
  id INT PRIMARY KEY, email VARCHAR(40) UNIQUE, tier ENUM('new', 'regular', 'gold') NOT NULL DEFAULT 'new',
  seen_at TIMESTAMP NOT NULL DEFAULT '0000-00-00 00:00:00', updated_at DATETIME(6) NOT NULL DEFAULT '0000-00-00 00:00:00');
CREATE TRIGGER touch_new BEFORE INSERT ON customers FOR EACH ROW SET NEW.updated_at = SYSDATE(6);
CREATE TRIGGER touch BEFORE UPDATE ON customers FOR EACH ROW SET NEW.updated_at = SYSDATE(6);

CREATE TABLE orders (
  id INT PRIMARY KEY, customer_id INT NOT NULL, changed_at TIMESTAMP(6) NOT NULL DEFAULT NOW(6) ON UPDATE NOW(6),
  FOREIGN KEY (customer_id) REFERENCES customers (id) ON DELETE CASCADE ON UPDATE CASCADE);
CREATE TABLE items (
  order_id INT, line INT, quantity INT NOT NULL, price DECIMAL(10,2) NOT NULL, total DECIMAL(14,2) AS (quantity * price) STORED,
  PRIMARY KEY (order_id, line), FOREIGN KEY (order_id) REFERENCES orders (id) ON DELETE CASCADE ON UPDATE CASCADE);

CREATE TABLE documents (id INT PRIMARY KEY, revision INT NOT NULL, body MEDIUMTEXT NOT NULL);
CREATE TABLE places (
  id INT PRIMARY KEY, visits INT NOT NULL DEFAULT 0, site POINT SRID 4326, area GEOMETRY, is_open BIT(1), tags SET('x', 'y', 'z'));
CREATE TABLE links (code VARCHAR(10) COLLATE utf8mb4_0900_as_cs PRIMARY KEY, hash BIGINT UNSIGNED NOT NULL);

CREATE TABLE carts (id INT PRIMARY KEY, quantity INT NOT NULL);
CREATE TABLE stock (sku INT NOT NULL, quantity INT NOT NULL);
CREATE TABLE journal (id BIGINT AUTO_INCREMENT PRIMARY KEY, step INT NOT NULL);
CREATE TABLE products (id INT PRIMARY KEY, name VARCHAR(40) NOT NULL);
CREATE TABLE sessions (id INT PRIMARY KEY);
CREATE DATABASE ops;
CREATE TABLE ops.debezium_signal (id VARCHAR(42) PRIMARY KEY, type VARCHAR(32) NOT NULL, data VARCHAR(2048));

CREATE TEMPORARY TABLE numbers WITH RECURSIVE s (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM s WHERE n < 30) SELECT n FROM s;
INSERT INTO links VALUES ('aB3x', 18446744073709551615), ('Ab3X', 9223372036854775808), ('ab3x', 0);
INSERT INTO places (id) VALUES (1);
INSERT INTO places SELECT n, 0, ST_SRID(POINT(100 + n / 7, -n), 4326), ST_GeomFromText('POLYGON((0 0,0 1,1 1,0 0))'), n % 2, 'x,z'
  FROM numbers WHERE n > 1;
