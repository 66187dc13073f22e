package io.dlock.stacks.adapter;

import com.baomidou.mybatisplus.annotation.TableId;
import com.baomidou.mybatisplus.core.mapper.BaseMapper;
import io.dlock.stacks.application.Accounts;
import org.apache.ibatis.annotations.Update;
import org.mybatis.spring.SqlSessionTemplate;

/**
 * Accesses the accounts with a mapper of MyBatis-Plus.
 */
public class MyBatisPlusAccounts implements Accounts {

	private final AccountMapper mapper;

	MyBatisPlusAccounts(SqlSessionTemplate session) {
		session.getConfiguration().addMapper(AccountMapper.class);
		this.mapper = session.getMapper(AccountMapper.class);
	}

	@Override
	public long balance(long id) {
		return this.mapper.selectById(id).balance;
	}

	@Override
	public void setBalance(long id, long balance) {
		Account account = new Account();
		account.id = id;
		account.balance = balance;
		this.mapper.updateById(account);
	}

	@Override
	public void add(long id, long amount) {
		this.mapper.add(id, amount);
	}

	public static class Account {

		@TableId
		public Long id;

		public Long balance;

	}

	public interface AccountMapper extends BaseMapper<Account> {

		@Update("UPDATE account SET balance = balance + #{amount} WHERE id = #{id}")
		void add(long id, long amount);

	}

}
