package io.dlock.stacks.adapter;

import javax.sql.DataSource;

import com.mybatisflex.core.mybatis.FlexConfiguration;
import com.mybatisflex.spring.FlexSqlSessionFactoryBean;
import com.mybatisflex.spring.FlexTransactionManager;
import io.dlock.stacks.application.Accounts;
import org.apache.ibatis.annotations.Select;
import org.apache.ibatis.annotations.Update;
import org.mybatis.spring.SqlSessionTemplate;

import org.springframework.context.annotation.Bean;

/**
 * Accesses the accounts with MyBatis-Flex and the transaction manager that its starter
 * configures.
 */
public class MyBatisFlexAccounts implements Accounts {

	private final AccountMapper mapper;

	MyBatisFlexAccounts(DataSource dataSource) throws Exception {
		FlexSqlSessionFactoryBean factory = new FlexSqlSessionFactoryBean();
		factory.setDataSource(dataSource);
		factory.setConfiguration(new FlexConfiguration());
		SqlSessionTemplate session = new SqlSessionTemplate(factory.getObject());
		session.getConfiguration().addMapper(AccountMapper.class);
		this.mapper = session.getMapper(AccountMapper.class);
	}

	@Bean
	static FlexTransactionManager transactionManager() {
		return new FlexTransactionManager();
	}

	@Override
	public long balance(long id) {
		return this.mapper.balance(id);
	}

	@Override
	public void setBalance(long id, long balance) {
		this.mapper.setBalance(id, balance);
	}

	@Override
	public void add(long id, long amount) {
		this.mapper.add(id, amount);
	}

	public interface AccountMapper {

		@Select("SELECT balance FROM account WHERE id = #{id}")
		long balance(long id);

		@Update("UPDATE account SET balance = #{balance} WHERE id = #{id}")
		void setBalance(long id, long balance);

		@Update("UPDATE account SET balance = balance + #{amount} WHERE id = #{id}")
		void add(long id, long amount);

	}

}
