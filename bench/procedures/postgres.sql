-- The procedures of tables/ for PostgreSQL, at READ COMMITTED. They lock rows in ascending order, so they cannot deadlock.

CREATE FUNCTION seconds() RETURNS bigint LANGUAGE sql STABLE RETURN date_part('epoch', now())::bigint;

CREATE FUNCTION tpcb(account int, teller int, branch int, amount int, entry bigint) RETURNS bigint LANGUAGE plpgsql AS $$
DECLARE
  balance bigint;
BEGIN
  UPDATE accounts SET cents = cents + amount WHERE id = account;
  SELECT cents INTO balance FROM accounts WHERE id = account;
  UPDATE tellers SET cents = cents + amount WHERE id = teller;
  UPDATE branches SET cents = cents + amount WHERE id = branch;
  INSERT INTO history VALUES (entry, account, teller, branch, amount, seconds());
  RETURN balance;
END $$;

CREATE FUNCTION new_order(warehouse int, district int, customer int, seed int, stride int) RETURNS bigint LANGUAGE plpgsql AS $$
DECLARE
  place int := (warehouse - 1) * 10 + district;
  total bigint := 0;
  percent int; order_no int; item int; price int; note text;
BEGIN
  SELECT 100 + tax INTO percent FROM warehouses WHERE id = warehouse;
  UPDATE districts SET orders = orders + 1 WHERE id = place RETURNING orders, percent + tax INTO order_no, percent;
  SELECT percent - discount INTO percent FROM customers WHERE id = (customer - 1) * 40 + place;
  INSERT INTO orders VALUES (place, order_no, customer, 10, seconds());
  INSERT INTO neworders VALUES (place, order_no, 1);
  FOR line IN 1..10 LOOP
    item := (line - 1) * stride + seed * (2 * line + 1) % 1000003 % stride + 1;
    SELECT 5 * cents INTO price FROM items WHERE id = item;
    UPDATE stock SET quantity = quantity + CASE WHEN quantity >= 15 THEN -5 ELSE 86 END, sold = sold + 5
      WHERE id = (item - 1) * 4 + warehouse RETURNING info INTO note;
    INSERT INTO lines VALUES (place, order_no * 10 + line, item, 5, price, note);
    total := total + price;
  END LOOP;
  RETURN total * percent;
END $$;

CREATE FUNCTION allow(caller int, OUT allowed bigint) LANGUAGE plpgsql AS $$
BEGIN
  INSERT INTO windows AS w VALUES (caller, seconds() + 3600, 99) ON CONFLICT (id) DO UPDATE
    SET ends = CASE WHEN w.ends <= seconds() THEN excluded.ends ELSE w.ends END,
        remaining = CASE WHEN w.ends <= seconds() THEN excluded.remaining ELSE w.remaining - 1 END
    RETURNING remaining INTO allowed;
  IF allowed < 0 THEN RAISE 'too many requests'; END IF;
END $$;

CREATE FUNCTION take(topic int, delay int) RETURNS text LANGUAGE plpgsql AS $$
DECLARE
  message record;
BEGIN
  SELECT * INTO STRICT message FROM queue WHERE id = topic AND due <= seconds() ORDER BY due LIMIT 1 FOR UPDATE SKIP LOCKED;
  UPDATE queue SET due = due + delay WHERE id = topic AND no = message.no;
  RETURN message.body;
END $$;

CREATE FUNCTION transfer(payer int, payee int, amount int) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
  PERFORM FROM accounts WHERE id IN (payer, payee) ORDER BY id FOR UPDATE;
  UPDATE accounts SET cents = cents - amount, payments = payments + 1 WHERE id = payer AND cents >= amount;
  IF NOT FOUND THEN RAISE 'not enough money'; END IF;
  UPDATE accounts SET cents = cents + amount WHERE id = payee;
  IF NOT FOUND THEN RAISE 'no such account'; END IF;
END $$;
