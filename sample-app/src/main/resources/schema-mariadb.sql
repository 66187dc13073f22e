-- Every instance runs this script at startup, so it must be idempotent.
CREATE TABLE IF NOT EXISTS account (customer VARCHAR(40) PRIMARY KEY, balance INT NOT NULL);
INSERT IGNORE INTO account VALUES ('Bakery', 0), ('Bookshop', 0), ('Florist', 0), ('Garage', 0), ('Hotel', 0), ('School', 0);

CREATE TABLE IF NOT EXISTS invoice (
	id BIGINT AUTO_INCREMENT PRIMARY KEY,
	customer VARCHAR(40) NOT NULL REFERENCES account (customer),
	amount INT NOT NULL,
	created_at TIMESTAMP(6) DEFAULT CURRENT_TIMESTAMP(6) NOT NULL
) AUTO_INCREMENT = 1001;

-- The fencing token is null if the invoice was sent without a lock.
CREATE TABLE IF NOT EXISTS outbox (
	id BIGINT AUTO_INCREMENT PRIMARY KEY,
	invoice BIGINT NOT NULL REFERENCES invoice (id),
	sender VARCHAR(40) NOT NULL,
	token BIGINT,
	sent_at TIMESTAMP(6) DEFAULT CURRENT_TIMESTAMP(6) NOT NULL
);
